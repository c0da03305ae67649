"""What the sections of the benchmarks share. bench/README.md has the map."""

from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
