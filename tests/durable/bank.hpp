// The messages of bank.proto, with their replies.
#pragma once

#include "quorate/protobuf.hpp"
#include "tests/durable/bank.pb.h"

QUORATE_PROTOBUF(test_bank::Deposit, test_bank::Account)
QUORATE_PROTOBUF(test_bank::Sample, test_bank::Sample)
QUORATE_PROTOBUF(test_bank::Follow, quorate::event_list<test_bank::Deposit>)
