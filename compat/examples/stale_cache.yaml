# Controllers learn of new ConfigMaps ten seconds late, even of those that they have created themselves.
rules:
  - name: stale-cache
    action: hold-watch
    prefix: /registry/configmaps/default/
    operations: create
    duration: 10s
