add_test(NAME dev COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/dev_test.py)
