// Moves Boost into a private namespace. Include this header before any header of Boost.
//
// Otherwise the linker merges the library's inline functions with those of a service's own Boost,
// whose classes may have other layouts. So the library may use only the header-only parts of Boost.
// tests/embed/private_symbols_test finds a name that is missing here.
#pragma once

#ifdef BOOST_CONFIG_HPP
#error "Include platform/private_boost.hpp before any header of Boost."
#endif

// A service's flags may apply to the library too, but its compiled Asio has the public names.
#undef BOOST_ASIO_SEPARATE_COMPILATION
#undef BOOST_ASIO_DYN_LINK
#undef BOOST_BEAST_SEPARATE_COMPILATION

// The preprocessor would also replace the directory's name in a computed include, so avoid those.
// For the remaining includes of old versions, the build provides a link with the new name.
#ifndef BOOST_ASIO_DISABLE_BOOST_DATE_TIME
#define BOOST_ASIO_DISABLE_BOOST_DATE_TIME
#endif
#ifndef BOOST_USER_CONFIG
#define BOOST_USER_CONFIG "boost/config/user.hpp"
#endif

#define boost quorate_boost

// Asio has these names outside of its namespace, depending on its version.
#define asio_detail_posix_thread_function quorate_boost_asio_thread_function
#define boost_asio_detail_posix_thread_function quorate_boost_asio_thread_function
#define asio_execution_execute_fn quorate_boost_asio_execution_execute_fn
#define asio_prefer_fn quorate_boost_asio_prefer_fn
#define asio_query_fn quorate_boost_asio_query_fn
#define asio_require_fn quorate_boost_asio_require_fn
#define boost_asio_execution_execute_fn quorate_boost_asio_execution_execute_fn
#define boost_asio_prefer_fn quorate_boost_asio_prefer_fn
#define boost_asio_query_fn quorate_boost_asio_query_fn
#define boost_asio_require_fn quorate_boost_asio_require_fn
#define boost_asio_handler_alloc_helpers quorate_boost_asio_handler_alloc_helpers
#define asio_handler_cont_helpers quorate_boost_asio_handler_cont_helpers
#define boost_asio_handler_cont_helpers quorate_boost_asio_handler_cont_helpers
#define boost_asio_handler_invoke_helpers quorate_boost_asio_handler_invoke_helpers
