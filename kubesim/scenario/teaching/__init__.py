"""What a student sees of a run: its stops and questions, and the rounds of a drill."""
