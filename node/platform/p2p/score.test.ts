import { describe, expect, it } from 'vitest'
import { networkLimits } from './limits.ts'
import { createPeerScore } from './score.ts'

function scoreAt(clock: { now: number }) {
  return createPeerScore(() => clock.now)
}

describe('peer score', () => {
  it('disconnects at the threshold, refuses during the cool-down and forgives after it', () => {
    const clock = { now: 0 }
    const score = scoreAt(clock)
    expect(score.penalize('a', 60)).toBe('tolerated')
    expect(score.isRefused('a')).toBe(false)
    expect(score.penalize('a', 40)).toBe('disconnect')
    expect(score.isRefused('a')).toBe(true)
    clock.now = networkLimits.penaltyCooldownMs
    expect(score.isRefused('a')).toBe(false)
  })

  it('halves points with time', () => {
    const clock = { now: 0 }
    const score = scoreAt(clock)
    score.penalize('a', 80)
    clock.now = 2 * networkLimits.penaltyHalfLifeMs
    expect(score.points('a')).toBeCloseTo(20)
    expect(score.penalize('a', 79)).toBe('tolerated')
  })

  it('is sooner out again when it goes on', () => {
    const clock = { now: 0 }
    const score = scoreAt(clock)
    score.penalize('a', 100)
    clock.now = networkLimits.penaltyCooldownMs
    expect(score.penalize('a', 56)).toBe('disconnect')
  })

  it('remembers a bounded number of peers', () => {
    const score = scoreAt({ now: 0 })
    for (let peer = 0; peer <= networkLimits.penaltyPeers; peer++) score.penalize(String(peer), 10)
    expect(score.points('0')).toBe(0)
    expect(score.points('1')).toBe(10)
    expect(score.points(String(networkLimits.penaltyPeers))).toBe(10)
  })
})
