tls: {client: {allowAnyPod: true}, peer: {allowAnyPod: true}}
