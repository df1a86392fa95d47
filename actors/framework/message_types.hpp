// Registers message types with CAF, which passes them between the actors of one process without
// serialization.
//
// CAF 1.x needs an id for each type, and a block of consecutive ids for each header:
//
//   QUORATE_MESSAGES_AFTER(fruits, vegetables) // The type ids follow those of `fruits`.
//   QUORATE_MESSAGE(vegetables, quorate::carrot)
//   QUORATE_MESSAGES_END(vegetables)
//
// One source file, which is always linked, has QUORATE_REGISTER_MESSAGES(vegetables).
//
// The types are deliberately "unsafe", CAF's term for not serializable: CAF's transport is never
// used (docs/internals/adr/0004), and this way CAF cannot send them to another host.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/config.hpp>

#if CAF_MAJOR_VERSION < 1

#define QUORATE_FIRST_MESSAGES(block)
#define QUORATE_MESSAGES_AFTER(other, block)
#define QUORATE_MESSAGE(block, type) CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)
#define QUORATE_MESSAGES_END(block)
#define QUORATE_REGISTER_MESSAGES(block)

#else

#include <caf/init_global_meta_objects.hpp>
#include <caf/io/middleman.hpp>
#include <caf/type_id.hpp>

// The first id leaves space for the application's own type ids, which start at 200. A higher value
// costs memory: CAF's type table takes 100 bytes per id.
#ifndef QUORATE_FIRST_TYPE_ID
#define QUORATE_FIRST_TYPE_ID 8000
#endif

#define QUORATE_FIRST_MESSAGES(block)                                                              \
  CAF_BEGIN_TYPE_ID_BLOCK(quorate_##block, QUORATE_FIRST_TYPE_ID)
#define QUORATE_MESSAGES_AFTER(other, block)                                                       \
  CAF_BEGIN_TYPE_ID_BLOCK(quorate_##block, quorate_##other::end)
#define QUORATE_MESSAGE(block, type)                                                               \
  CAF_ADD_TYPE_ID(quorate_##block, (type)) CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)
#define QUORATE_MESSAGES_END(block) CAF_END_TYPE_ID_BLOCK(quorate_##block)

// Registers the types before `main`, because CAF reallocates its type table when the table grows,
// which is unsafe while an actor system is running.
#define QUORATE_REGISTER_MESSAGES(block)                                                           \
  [[maybe_unused]] const bool block##_are_registered = [] {                                        \
    caf::core::init_global_meta_objects();                                                         \
    caf::io::middleman::init_global_meta_objects();                                                \
    caf::init_global_meta_objects<caf::id_block::quorate_##block>();                               \
    return true;                                                                                   \
  }();

#endif
