# Writes a source file that defines find_asset() of dashboard/assets.hpp.
#
#   cmake -DOUTPUT=FILE.cpp -DROOT=FOLDER -DFILES=A;B -P embed.cmake
#
# An asset's name is its path below ROOT, or just the file name if it is elsewhere.

cmake_minimum_required(VERSION 3.25)

set(code "#include \"dashboard/assets.hpp\"\n\nusing namespace std::string_view_literals;\n\n")
string(APPEND code
    "std::optional<std::string_view> rowq::dashboard::find_asset(std::string_view name) {\n")
foreach(file ${FILES})
    cmake_path(RELATIVE_PATH file BASE_DIRECTORY ${ROOT} OUTPUT_VARIABLE name)
    if(name MATCHES "^\\.\\./")
        cmake_path(GET file FILENAME name)
    endif()
    file(READ ${file} hex HEX)
    string(REGEX REPLACE "(..)" "\\\\x\\1" escaped "${hex}")
    string(APPEND code "    if (name == \"${name}\") return \"${escaped}\"sv;\n")
endforeach()
file(WRITE ${OUTPUT} "${code}    return std::nullopt;\n}\n")
