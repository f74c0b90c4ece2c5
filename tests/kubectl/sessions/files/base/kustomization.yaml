resources: [shop.yaml]
configMapGenerator:
  - {name: settings, envs: [settings.env]}
secretGenerator:
  - {name: login, literals: ['password="sesame"']}
