"""Stops: the moments at which a lesson pauses and explains what happened.

`selection` finds the moments that an author has chosen, and `automatic` chooses moments for any other step.
`storyboard` fills in their sentences and computes their figures, for the terminal and for the page.
`commentary` turns written stops into narration lines.
"""
