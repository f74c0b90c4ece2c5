"""Searches the manual, the glossary and the steps of the library, for `kubesim manual` and for the pages."""
