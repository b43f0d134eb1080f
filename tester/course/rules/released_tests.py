"""Recognises the files of graded tests that earlier releases had, so that a course may keep copies of them."""

__all__ = ["RELEASED_TESTS"]

RELEASED_TESTS = frozenset({
    # 0.1.0
    "f538ffe12dd9", "bb3fcda55f05", "65c6693504b1", "35129050af92", "eb8b95b823af", "4535ff922c51", "b0a5157a9987",
    "c9885fcdaae2",
    # 0.1.0-5fdf2e1
    "8e5e9b445d24", "794df86f7f27", "d2d270a62312", "a40bcd8143be", "d8e8c046a29e", "7f0e8729e057", "d8efd0d04374",
    "4c4205c9ff34", "6804479b79f7", "53d33ae9f736", "3fc2bfc53bf0", "1af5f155194b",
    # 0.2.0
    "5297f4413a5b", "3725b082c962", "383508112ac8", "670095316249", "92901d02f593", "f30ef61c918b", "bac289afc479",
    "3f5c080113ba", "81c08a4bd81c", "ce91395e4a6e", "85dc69afdb8e", "be2713c0b5a5", "1c215e9cfb1a", "86d28a84df2a",
    # 0.3.0
    "9862d4ee9a73", "082d2090fd3a", "a038065ab8fc", "938a1a302717", "1b19a0634ab7", "527784713235", "b3c7814a3c06",
    "d60d793de91c", "a4536bd7d82a", "37a02703b9d4", "8800f7cffac2", "53194d1abb71", "ffbc7542215a", "613861319767",
    # 0.4.0
    "9dd10b941699", "28d0a45ad4d7", "c62df417e59e", "bab116cc22dd", "5a39e56f601a", "671037e75c49", "8cd85bab8e10",
    "191daaeaf44d", "60149e94a2a5",
    # 0.5.0
    "53899690fafe", "e05ddd2dbd2c", "4138d71a0a4e", "240cdcab3d49", "32f17271f3a8", "8f5226897060", "60c1b645e6c3",
    "dbbd98a17bda", "2b7079a6469b", "7fe1ebf5b516", "01934cc23a95", "3045a4995c45", "eff4df7cd0ed", "d5fb561dc063",
    # 0.6.0
    "84f385d9aee5", "60a40b168911", "009ee7559614", "336995bd99dd", "8a01cba31085", "e64eae1d3dac", "df6f275379fb",
    "f407523723f9", "97ba3652fe0b", "d5342c75e4df", "3f73e41c5228", "8971c794d8e3", "62f3f2eca7cb",
    # 0.7.0
    "de467c207ffa", "f46e9a4ca81c", "bc4d1be884cb", "249e65920431", "e66e26b782a2", "896f7fc56123", "b17e8a62cd4d",
    "4b48d0ce8ded", "361670978484", "df57a848a06c", "6a64265552bd", "1cc770b8a05b", "d48cbb3a9e0f",
    # 0.8.0
    "d05c4f429ecc", "d8ca8378b983", "6829a3f7a99a", "79d12a0f856b", "817cdd53d7c3", "04499cb2398b", "054dee822011",
    "623983e3d9f2", "0ec11fa6bb36", "623bd7e97130", "786048b2c718", "a3c8b9dee94b", "b38a77099d38", "1653013d4583",
    # 0.9.0
    "a059db8e721b", "9ab72097a3db", "264d8252e4b8", "6c6376d0f253", "8191e9ba03e9", "42cd7310b586", "0f8b8765202c",
    "3a0e5dc9d0c4", "ba226a3e3608",
    # 0.10.0
    "4289692b8e10", "38fa3a688d33", "8ffa6f066e9d", "34d457a6b875", "a70a50a5a065", "bc7cea823fdf", "dc688922ccf2",
    "5028d0e6f669", "c9607a9c6daa",
})  # fmt: skip
"""The `code_hash` of each file in tests/labs, under the release that first had it."""
