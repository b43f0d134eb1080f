"""The autograders that grade each upload or push on Gradescope, GitHub and Classroom 50."""
