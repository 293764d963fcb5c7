# What a backend implements.
add_subdirectory(contract)

# The backends. mysql, postgres and sqlite share the log in sql.
add_subdirectory(memory)
add_subdirectory(mysql)
add_subdirectory(native)
add_subdirectory(postgres)
add_subdirectory(sql)
add_subdirectory(sqlite)

# The state machine that every log drives.
add_subdirectory(state/engine)
add_subdirectory(state/store)

# Files and encryption.
add_subdirectory(storage/bbolt)
add_subdirectory(storage/crypt)
add_subdirectory(storage/values)

# Copies of a store.
add_subdirectory(transfer/backup)
add_subdirectory(transfer/migrate)
add_subdirectory(transfer/migrate/live)
add_subdirectory(transfer/objects)
add_subdirectory(transfer/undo)
