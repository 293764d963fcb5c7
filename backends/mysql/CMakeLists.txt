keelson_module(backends_mysql DEPS api_base backends_sql LIBS PkgConfig::libmariadb)
