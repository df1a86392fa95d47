# The files of deploy/, without a container engine.
if(NOT TARGET quorate_serve_etcd OR NOT QUORATE_BUILD_ROCKSDB)
  return()
endif()

foreach(name IN ITEMS compose_forms_a_cluster pods_form_a_cluster api_server_accepts_the_manifests
                      update_waits_for_unready_servers)
  quorate_add_test(NAME deploy.${name} COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/deploy_test.py"
                                               $<TARGET_FILE:quorate_app> ${name})
  set_tests_properties(deploy.${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()
set_tests_properties(deploy.api_server_accepts_the_manifests deploy.update_waits_for_unready_servers PROPERTIES LABELS long)

# scripts/install-packages installs promtool, Prometheus, haproxy and nginx.
find_program(QUORATE_PROMTOOL promtool)
if(QUORATE_PROMTOOL)
  quorate_add_test(NAME deploy.alerts_fire COMMAND "${QUORATE_PROMTOOL}" test rules "${CMAKE_CURRENT_SOURCE_DIR}/alerts_test.yml")
endif()
if(NOT TARGET quorate_saga)
  return()
endif()

foreach(name IN ITEMS a_durable_service_serves prometheus_scrapes_a_durable_service panels_have_valid_queries)
  quorate_add_test(NAME deploy.${name} COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/deploy_test.py"
                                               $<TARGET_FILE:quorate_app> ${name} $<TARGET_FILE:quorate_saga>)
  set_tests_properties(deploy.${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
endforeach()

foreach(proxy IN ITEMS haproxy nginx)
  foreach(name IN ITEMS forwards_requests_unchanged waits_for_the_longest_poll fails_no_request_in_a_rolling_restart
                        gives_no_job_to_a_worker_that_has_left carries_5000_streams carries_ten_streams_of_one_browser)
    quorate_add_test(NAME deploy.${proxy}_${name}
                     COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/proxy_test.py" $<TARGET_FILE:quorate_app>
                             $<TARGET_FILE:quorate_saga> ${proxy} ${name})
    set_tests_properties(deploy.${proxy}_${name} PROPERTIES TIMEOUT 400 SKIP_RETURN_CODE 77)
  endforeach()
  set_tests_properties(deploy.${proxy}_waits_for_the_longest_poll deploy.${proxy}_fails_no_request_in_a_rolling_restart
                       deploy.${proxy}_carries_5000_streams PROPERTIES LABELS long)
endforeach()
