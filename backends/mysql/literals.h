// Values in the text of a statement. Bytes are spelled in hex or base64, which have no quote, no
// backslash and nothing outside ASCII. So no character set or sql_mode can change a value, or make
// the server read a part of it as SQL (docs/decisions/0008-the-log-in-sql.md). Pure.
#pragma once

#include <string>
#include <string_view>

#include "backends/sql/driver/session.h"

namespace keelson::mysql {

// Text becomes a binary string too. A long value grows by a third.
void append_literal(const sql::Param& param, std::string& out);

// Appends `statement` with literals in place of $1 to $9. Without `params`, $ has no meaning.
void append_statement(std::string_view statement, sql::Params params, std::string& out);

}  // namespace keelson::mysql
