# Declares the target grpcpp. pkg_check_modules() would call pkg-config 16 times, and with Abseil's many modules each
# call takes seconds.
if(NOT KEELSON_GRPC_FLAGS)
  pkg_get_variable(folder grpc++ pcfiledir)  # this also searches CMAKE_PREFIX_PATH
  execute_process(COMMAND ${CMAKE_COMMAND} -E env --modify PKG_CONFIG_PATH=path_list_prepend:${folder}
                          ${PKG_CONFIG_EXECUTABLE} --cflags-only-I --libs grpc++
                  OUTPUT_VARIABLE flags OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
  set(KEELSON_GRPC_FLAGS "${flags}" CACHE STRING "What pkg-config says about grpc++")
endif()
separate_arguments(libraries UNIX_COMMAND "${KEELSON_GRPC_FLAGS}")
set(folders ${libraries})
list(FILTER libraries INCLUDE REGEX "^-[lL]")
list(FILTER folders INCLUDE REGEX "^-I")
list(TRANSFORM folders REPLACE "^-I" "")
add_library(grpcpp INTERFACE IMPORTED)
target_include_directories(grpcpp INTERFACE ${folders})
target_link_libraries(grpcpp INTERFACE ${libraries})
