# Node, client and policy options: one table for each, and their parsers.
quorate_runtime_sources(
  file_lines.cpp bootstrap.cpp local_table.cpp node_table.cpp option_list.cpp policy_table.cpp process_table.cpp remote_table.cpp
  rules.cpp values.cpp)
