"""Teaching material: `scenario` loads and runs scenarios, `exercise` checks exercises and organises courses."""
