variable "regions" {
  description = "AWS regions, with commas. A region's place in the list decides its addresses, so add new ones at the end."
  type        = string
  default     = "us-west-2,us-east-1,eu-west-1"

  validation {
    condition     = can(regex("^[a-z0-9-]+(,[a-z0-9-]+){2,}$", var.regions)) && distinct(split(",", var.regions)) == split(",", var.regions)
    error_message = "Name three or more different regions, such as us-west-2,us-east-1,eu-west-1."
  }
}

variable "nodes_per_region" {
  description = "Two survive the loss of a region. Three also keep a table in its region when a zone fails."
  type        = number
  default     = 3

  validation {
    condition     = contains(range(1, 100), var.nodes_per_region)
    error_message = "A region has 1 to 99 nodes."
  }
}

variable "package_url" {
  description = "Where a new node downloads the Debian 12 package for amd64 that `make deb` has built."
  type        = string
  sensitive   = true
}

variable "package_sha256" {
  description = "The package's checksum, from sha256sum."
  type        = string

  validation {
    condition     = can(regex("^[0-9a-f]{64}$", var.package_sha256))
    error_message = "The checksum has 64 hexadecimal digits."
  }
}

variable "certs" {
  description = "The directory with ca.crt and ca.key, from `linera-admin cert create-ca`."
  type        = string
  default     = "certs"
}

variable "ssh" {
  description = "A public key for the user admin, and the network that may use it. Without it, no port is open to the internet."
  type        = object({ public_key = string, from = string })
  default     = null
}

variable "instance_type" {
  type    = string
  default = "m6i.large"
}

variable "disk_gib" {
  type    = number
  default = 100
}

variable "keep_disks" {
  description = "Whether the disk with a store outlives its machine. It then costs money until you delete it."
  type        = bool
  default     = true
}

variable "flags" {
  description = "More flags of linera-node, for new nodes."
  type        = list(string)
  default     = []
}

variable "name" {
  description = "The prefix of all names in AWS."
  type        = string
  default     = "linera"
}
