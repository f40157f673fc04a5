/** Limits that a cluster's configuration must respect too. */

/** Most voters: they beat each other, so traffic grows with the square, and an election needs no more. */
export const votersMax = 9

/** Most peers in the list of a node on heartbeats. At its start and after news, a node beats them all. */
export const heartbeatPeersMax = 128

/** With at most so many peers, a node on heartbeats watches them all. */
export const meshPeersMax = 9

/** Most seeds of one node; a few suffice. */
export const seedsMax = 16

/** Most labels of a member. */
export const labelsMax = 32

/** Maximum number of keys in a ring. */
export const swimKeysMax = 16
