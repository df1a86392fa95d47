# Text formats. The library exports them to the folders outside of it; the headers aren't installed.
quorate_runtime_sources(base64.cpp json_syntax.cpp json_text.cpp percent.cpp utc.cpp utf8.cpp)
