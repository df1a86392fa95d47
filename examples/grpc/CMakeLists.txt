# Copy this directory. On Debian it needs an installed quorate, libgrpc++-dev, protobuf-compiler-grpc and libspdlog-dev.
cmake_minimum_required(VERSION 4.4)
project(grpc_bank LANGUAGES CXX)

find_package(Boost REQUIRED)
find_package(gRPC CONFIG REQUIRED)
find_package(spdlog CONFIG REQUIRED)
if(NOT TARGET quorate::service)
  find_package(quorate REQUIRED COMPONENTS service protobuf)
endif()

set(generated bank.pb.cc bank.pb.h bank.grpc.pb.cc bank.grpc.pb.h)
add_custom_command(
  OUTPUT ${generated}
  COMMAND protobuf::protoc -I "${PROJECT_SOURCE_DIR}" --cpp_out . --grpc_out .
          "--plugin=protoc-gen-grpc=$<TARGET_FILE:gRPC::grpc_cpp_plugin>" bank.proto
  DEPENDS bank.proto VERBATIM)
add_library(bank_protocol STATIC ${generated})
target_compile_features(bank_protocol PUBLIC cxx_std_23)
target_include_directories(bank_protocol SYSTEM PUBLIC "${PROJECT_BINARY_DIR}")
target_link_libraries(bank_protocol PUBLIC gRPC::grpc++ protobuf::libprotobuf)

add_executable(grpc_bank main.cpp)
target_link_libraries(grpc_bank PRIVATE bank_protocol Boost::headers spdlog::spdlog)
target_link_libraries(grpc_bank PRIVATE quorate::service quorate::protobuf)
