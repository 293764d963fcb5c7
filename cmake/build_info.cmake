# Writes the definitions of api/base/build_info.h. The file keeps its time unless they have changed.
# usage: cmake -DSOURCE=FOLDER -DVERSION=X.Y.Z -DOUTPUT=FILE -P build_info.cmake
set(commit "$Format:%H$")  # git archive fills this in
if(EXISTS "${SOURCE}/.git")  # a copy without one may lie within another repository
  set(git git --no-optional-locks "--git-dir=${SOURCE}/.git" "--work-tree=${SOURCE}")
  execute_process(COMMAND ${git} rev-parse HEAD OUTPUT_VARIABLE commit ERROR_QUIET)
  execute_process(COMMAND ${git} status --porcelain --untracked-files=no OUTPUT_VARIABLE changes ERROR_QUIET)
endif()
if(commit MATCHES "^[0-9a-f]+\n?$")
  string(SUBSTRING "${commit}" 0 12 commit)
  if(changes)
    string(APPEND commit -dirty)
  endif()
else()
  set(commit unknown)
endif()
file(CONFIGURE OUTPUT "${OUTPUT}" CONTENT [[
#include "api/base/build_info.h"
const std::string_view keelson::base::kKeelsonVersion = "@VERSION@";
const std::string_view keelson::base::kKeelsonCommit = "@commit@";
]] @ONLY)
