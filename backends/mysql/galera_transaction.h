// Statements that keep a transaction on a Galera node atomic, and its outcome known.
//
// A commit on another node rolls back a local transaction that conflicts with it. If that happens
// between two statements of one packet, the node reports no error and runs the remaining ones.
// Each of them would commit by itself, and COMMIT would succeed. So:
//
// 1. Autocommit is off during the transaction, and the remaining statements only begin another.
// 2. The rollback also removes a savepoint, whose release before the commit then fails.
// 3. A rollback after the release is reported only if COMMIT is alone in its packet. Where it is
//    not, the caller must read back what it has written.
#pragma once

namespace keelson::mysql {

inline constexpr char kGaleraBegin[] = "SET autocommit = 0; START TRANSACTION; SAVEPOINT intact";
// Fails with sql::kConflict if the transaction has been rolled back.
inline constexpr char kGaleraCheck[] = "RELEASE SAVEPOINT intact";
// Follows COMMIT or ROLLBACK.
inline constexpr char kGaleraEnd[] = "SET autocommit = 1";

}  // namespace keelson::mysql
