# The layouts of stored types, and the conversion of values between layouts and to JSON.
quorate_runtime_sources(conversion.cpp element_matching.cpp field_defaults.cpp job_types.cpp layout.cpp
                        layout_json.cpp stored_type.cpp text_forms.cpp)
