// Makes the messages of messages/ known to CAF.
#pragma once

#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
#include "messages/storage.hpp"
#include "actors/framework/message_types.hpp"

QUORATE_FIRST_MESSAGES(messages)

// -- between nodes
QUORATE_MESSAGE(messages, quorate::node_mail)

// -- between a node and its storage
QUORATE_MESSAGE(messages, quorate::storage::persisted)
QUORATE_MESSAGE(messages, quorate::storage::room_changed)

// -- between a caller and a node
QUORATE_MESSAGE(messages, quorate::kv::request)
QUORATE_MESSAGE(messages, quorate::kv::reply)
QUORATE_MESSAGE(messages, quorate::membership::reconfigure_request)
QUORATE_MESSAGE(messages, quorate::membership::reconfigure_reply)
QUORATE_MESSAGE(messages, quorate::membership::provision_request)
QUORATE_MESSAGE(messages, quorate::membership::forced_provision_request)
QUORATE_MESSAGE(messages, quorate::ops::provision_reply)
QUORATE_MESSAGE(messages, quorate::ops::status_request)
QUORATE_MESSAGE(messages, quorate::ops::node_status)
QUORATE_MESSAGE(messages, quorate::ops::joined_request)
QUORATE_MESSAGE(messages, quorate::ops::joined_reply)
QUORATE_MESSAGE(messages, quorate::ops::question)
QUORATE_MESSAGE(messages, quorate::ops::question_reply)
QUORATE_MESSAGE(messages, quorate::ops::nodes_request)
QUORATE_MESSAGE(messages, quorate::ops::nodes_reply)

QUORATE_MESSAGES_END(messages)
