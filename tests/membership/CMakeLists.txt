quorate_test(
  NAME membership_tests
  SOURCES bootstrap_entry_test.cpp bootstrapper_test.cpp replies_test.cpp catalogue_test.cpp cells_test.cpp controller_leaders_test.cpp controller_nodes_test.cpp controller_test.cpp event_feed_test.cpp
          explain_agrees_test.cpp explain_test.cpp feature_levels_test.cpp golden_cells.cpp knobs_test.cpp late_answers_test.cpp newer_release_test.cpp
          new_leader_test.cpp node_situations.cpp node_kinds_test.cpp nodes_config_test.cpp observations_test.cpp observing_leader.cpp policy_members_test.cpp policy_test.cpp
          random_walk_test.cpp records_test.cpp refusal_rate_limiter_test.cpp registration_queue_test.cpp situation_set.cpp situations.cpp stand_in_driver.cpp
          table_situations.cpp table_test.cpp transition_order_test.cpp unnamed_node_test.cpp
          added_learners_test.cpp handover_test.cpp labels_test.cpp repair_test.cpp rollout_test.cpp zones_test.cpp)
quorate_even_parts(membership_tests 2) # Two of the files define the same name.
