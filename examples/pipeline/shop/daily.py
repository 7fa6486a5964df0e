"""Run the pipeline's stages in order for one day. A stage that fails stops the later stages."""

import argparse

from pyspark.sql import SparkSession

from . import stages

STAGES = {"load": stages.load, "report": stages.report}


def main() -> None:
    """Run the stages that the command line selects."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", required=True, help="shared directory with the input and the output")
    parser.add_argument("--day", required=True, help="date to process, such as 2027-01-31")
    parser.add_argument("--stages", nargs="+", choices=STAGES, default=STAGES, help="stages to run (default: all)")
    args = parser.parse_args()
    with SparkSession.builder.getOrCreate() as spark:
        for name, stage in STAGES.items():
            if name in args.stages:
                print(f"Stage {name} for {args.day}", flush=True)
                stage(spark, args.data, args.day)


if __name__ == "__main__":
    main()
