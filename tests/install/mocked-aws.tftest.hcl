# examples/terraform against the AWS provider's schema. The mock makes up what AWS would answer, and calls nothing.
mock_provider "aws" {
  mock_data "aws_availability_zones" {
    defaults = { names = ["a", "b", "c", "d"] }
  }

  mock_resource "aws_s3_bucket" {
    defaults = { bucket = "backups" }
  }
}

run "apply" {}
