// Each epoch has its own range of views. Every vote signs its view, so the view names the list of validators, and no vote
// can be replayed in another epoch.
//
// Limit: Each epoch owns 2⁴⁰ views, so a network has at most 8,192 epochs.

const viewsPerEpoch = 2 ** 40

export const firstViewOf = (epoch: number): number => epoch * viewsPerEpoch

export const epochOfView = (view: number): number => Math.floor(view / viewsPerEpoch)
