# Zensical's configuration. The build appends `nav`, from the manual's contents.
site_name: Manual
site_description: The manual of kubesim, a Kubernetes control plane simulator.
use_directory_urls: false
extra_css: [kubesim.css]
plugins:
  - search: { enabled: false } # The header's form leads to the browser version's search.
theme:
  custom_dir: overrides
  font: false
  features: [navigation.sections, navigation.footer, content.code.copy]
  palette:
    - { media: "(prefers-color-scheme)", primary: custom, accent: custom }
    - { media: "(prefers-color-scheme: light)", scheme: default, primary: custom, accent: custom }
    - { media: "(prefers-color-scheme: dark)", scheme: slate, primary: custom, accent: custom }
markdown_extensions:
  - attr_list
  - toc: { permalink: true, toc_depth: 3 }
  - pymdownx.highlight
  - pymdownx.superfences
