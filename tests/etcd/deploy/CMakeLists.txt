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
if(TARGET quorate_saga)
  quorate_add_test(NAME deploy.a_durable_service_serves
                   COMMAND /usr/bin/python3 -B "${CMAKE_CURRENT_SOURCE_DIR}/deploy_test.py" $<TARGET_FILE:quorate_app>
                           a_durable_service_serves $<TARGET_FILE:quorate_saga>)
  set_tests_properties(deploy.a_durable_service_serves PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
endif()

find_program(QUORATE_PROMTOOL promtool)
if(QUORATE_PROMTOOL)
  quorate_add_test(NAME deploy.alerts_fire COMMAND "${QUORATE_PROMTOOL}" test rules "${CMAKE_CURRENT_SOURCE_DIR}/alerts_test.yml")
endif()
