// Round trips between twelve regions of Amazon Web Services, in milliseconds.
//
// Source: the medians of one year that cloudping.co measured, rounded. They were read from the copy of July 2025 in
// github.com/commonwarexyz/monorepo, file examples/estimator/src/p50.json, commit a9f5875d43.

/** Each row is measured from its region. The columns are in the order of the rows. */
const rows = {
  'us-east-1': [6, 64, 115, 70, 93, 228, 193, 220, 150, 200, 113, 180], // North Virginia
  'us-west-1': [64, 3, 175, 130, 153, 288, 232, 170, 108, 139, 173, 134], // North California
  'sa-east-1': [115, 175, 3, 179, 205, 339, 302, 328, 259, 312, 223, 290], // São Paulo
  'eu-west-1': [70, 130, 178, 3, 27, 160, 126, 179, 202, 256, 41, 233], // Ireland
  'eu-central-1': [93, 153, 204, 27, 4, 156, 129, 160, 227, 251, 23, 231], // Frankfurt
  'af-south-1': [226, 286, 337, 158, 155, 4, 272, 314, 357, 409, 174, 386], // Cape Town
  'ap-south-1': [190, 232, 301, 125, 129, 274, 3, 64, 133, 155, 148, 134], // Mumbai
  'ap-southeast-1': [219, 171, 328, 179, 161, 317, 64, 4, 71, 95, 181, 74], // Singapore
  'ap-northeast-1': [150, 109, 258, 202, 228, 358, 134, 71, 3, 107, 247, 36], // Tokyo
  'ap-southeast-2': [200, 139, 312, 256, 252, 409, 155, 95, 106, 4, 272, 146], // Sydney
  'eu-north-1': [112, 172, 223, 40, 23, 174, 149, 180, 247, 271, 3, 250], // Stockholm
  'ap-northeast-2': [180, 134, 289, 233, 232, 387, 135, 74, 36, 145, 250, 4], // Seoul
}

export const shippedRegions: readonly string[] = Object.keys(rows)

/** Returns undefined unless both regions ship. */
export const shippedRoundTripMs = (from: string, to: string): number | undefined =>
  Object.values(rows)[shippedRegions.indexOf(from)]?.[shippedRegions.indexOf(to)]
