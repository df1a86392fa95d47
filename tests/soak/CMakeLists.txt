# The long step `soak` runs soak.py, which starts this program.
if(TARGET quorate_with_service AND TARGET quorate_app)
  quorate_executable(NAME soak_entity_host SOURCES entity_host.cpp LIBRARIES quorate::service)
  target_include_directories(soak_entity_host PRIVATE "${PROJECT_SOURCE_DIR}")
endif()
