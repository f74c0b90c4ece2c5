"""What the time slider needs to rewind a figure: earlier frames, and marks for faults and commands."""
