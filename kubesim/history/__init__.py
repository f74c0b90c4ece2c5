"""What happened in a cluster: recorded, narrated, explained and compared.

Every cluster needs `recording`, but few need the other parts, so nothing is imported here.
"""
