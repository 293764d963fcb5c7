# Run by the installation: puts the operator's manual and the security policy into one directory.
# A link to a page that is not installed becomes that page's path in the source tree.
get_filename_component(keelson_source "${CMAKE_CURRENT_LIST_DIR}" DIRECTORY)
file(GLOB keelson_pages "${keelson_source}/docs/operating/*.md" "${keelson_source}/SECURITY.md")
foreach(page IN LISTS keelson_pages)
  file(READ "${page}" text)
  string(REPLACE "](docs/operating/" "](" text "${text}")
  string(REPLACE "](../../SECURITY.md" "](SECURITY.md" text "${text}")
  string(REGEX REPLACE "\\]\\(\\.\\./([^.])" "](../../docs/\\1" text "${text}")
  string(REGEX REPLACE "\\[([^][]*)\\]\\(\\.\\./\\.\\./([^)#]*)[^)]*\\)" "\\1 (`\\2` in the source tree)" text "${text}")
  get_filename_component(name "${page}" NAME)
  file(WRITE "${keelson_texts}/doc/${name}" "${text}")
  file(INSTALL "${keelson_texts}/doc/${name}" DESTINATION "${keelson_prefix}/share/doc/keelson")
endforeach()
