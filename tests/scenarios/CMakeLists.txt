# Transcripts of the consensus core: files/ says what happens, step by step. README.md lists the
# commands.
quorate_test(
  NAME scenario_tests
  SOURCES
    arguments.cpp
    commands.cpp
    commands_effects.cpp
    commands_events.cpp
    commands_inject.cpp
    commands_network.cpp
    commands_nodes.cpp
    commands_print.cpp
    effects.cpp
    mutants_test.cpp
    printer.cpp
    runner.cpp
    scenario_test.cpp
    script.cpp
    script_test.cpp
    world.cpp)
target_compile_definitions(scenario_tests
                           PRIVATE QUORATE_SCENARIO_FILES="tests/scenarios/files")
