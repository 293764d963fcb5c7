keelson_module(backends_store FOLDERS apply auth compaction lease membership metrics read snapshot values write
               DEPS api_base api_model backends backends_engine)
keelson_hot_code(backends_store)
