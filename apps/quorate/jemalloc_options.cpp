// Default jemalloc options (docs/internals/adr/0019). The MALLOC_CONF variable overrides them.
//
// There is one arena, because message payloads are long-lived and freed by other threads: with
// several arenas a node uses 10 % more memory. Thread caches are small and dirty pages are released
// after a second; otherwise memory usage grows with connection churn.
extern "C" __attribute__((visibility("default"))) const char* malloc_conf;
const char* malloc_conf = "narenas:1,dirty_decay_ms:1000,tcache_nslots_small_min:1,"
                          "tcache_nslots_small_max:64,tcache_nslots_large:1";
