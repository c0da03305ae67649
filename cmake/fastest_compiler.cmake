# The toolchain file of the presets `quick`, `edit` and `demo`. Without optimization, clang compiles rowq in
# about 60 % of the time of g++. Debian 12's default clang is older than rowq supports.
find_program(CMAKE_CXX_COMPILER NAMES clang++-16 clang++ c++)
