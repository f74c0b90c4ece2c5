"""Teaching material that builds on scenarios: `exercise` checks exercises, and `course` organises courses."""
