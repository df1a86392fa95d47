quorate_test(
  NAME kv_tests
  SOURCES
    archive_test.cpp
    commands_test.cpp
    defragment_test.cpp
    history_test.cpp
    key_index_test.cpp
    model_test.cpp
    range_model_test.cpp
    saving_test.cpp sliced_work_test.cpp
    sessions_test.cpp
    store_test.cpp
    stored_value_test.cpp
    validation_test.cpp
    watch_index_test.cpp
    watches_test.cpp)
