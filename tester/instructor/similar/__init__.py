"""`tester similar`: finds submissions that may contain copied code."""
