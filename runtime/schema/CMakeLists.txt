# The layouts of stored types, and the conversion of values between layouts and to JSON.
quorate_runtime_sources(conversion.cpp element_matching.cpp field_defaults.cpp job_types.cpp json_output.cpp layout.cpp
                        layout_json.cpp protobuf_checks.cpp protobuf_json.cpp protobuf_layout.cpp protobuf_merge.cpp
                        protobuf_wire.cpp stored_type.cpp text_forms.cpp)
