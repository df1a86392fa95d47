// The server for etcd's v3 API, `quorate::etcd::server`. Link `quorate::etcd`.
#pragma once

#if !__has_include("etcd/front.hpp")
#error "This header needs the CMake target quorate::etcd, or pkg-config's quorate-etcd."
#endif

#include "etcd/front.hpp"
