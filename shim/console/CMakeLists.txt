find_file(KEELSON_CHART_JS chart.min.js PATHS /usr/share/javascript/chart.js
          DOC "Chart.js 3, from Debian's libjs-chart.js" NO_DEFAULT_PATH REQUIRED)

# The pages are a library of their own, so that editing one compiles nothing else.
set(web ${CMAKE_CURRENT_SOURCE_DIR}/web)
file(GLOB_RECURSE assets CONFIGURE_DEPENDS ${web}/*.html ${web}/*.css ${web}/*.js ${web}/*.svg)
list(APPEND assets ${KEELSON_CHART_JS})
list(JOIN assets , asset_list)
add_custom_command(OUTPUT assets.cc
                   COMMAND ${CMAKE_COMMAND} -DOUTPUT=assets.cc -DFILES=${asset_list} -DROOT=${web}
                           -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
                   DEPENDS ${assets} embed.cmake
                   COMMENT "Embedding the console's pages" VERBATIM)
add_library(shim_console_assets STATIC ${CMAKE_CURRENT_BINARY_DIR}/assets.cc)
target_include_directories(shim_console_assets PRIVATE ${CMAKE_SOURCE_DIR})
