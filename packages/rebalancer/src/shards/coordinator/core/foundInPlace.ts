/** The reason of a shard that a new coordinator found running and left alone. */
export const foundInPlace = "it had the shard when this coordinator began"
