# The compiler of the tests: Clang 22, with the standard library of the g++ on the PATH. By itself, Clang would choose the
# distribution's GCC, whose library may lack C++23.
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE
                COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET libgcc PARENT_PATH gcc_directory)
set(CMAKE_CXX_COMPILER clang++-22 "--gcc-install-dir=${gcc_directory}")
