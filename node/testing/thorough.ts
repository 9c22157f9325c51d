// Tests that repeat one check over many seeds run a fixed few of them, unless THOROUGH=1 asks for all.
export const isThorough: boolean = process.env.THOROUGH === '1'
