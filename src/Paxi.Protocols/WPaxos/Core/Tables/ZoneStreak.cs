namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Detects that a rarely used object is used from one other zone only. Unlike a steal policy, it is small enough to
/// keep for every object, and has no clock, so the uses may be any time apart.
/// </summary>
internal struct ZoneStreak
{
    /// <summary>The consecutive uses that move an object. Fewer may be stray requests.</summary>
    public const int MinUses = 3;

    /// <summary>
    /// Each interrupted streak makes the next one longer, up to this limit. An object that three zones use equally then
    /// moves once in about 400 uses instead of 20.
    /// </summary>
    public const int MaxUses = 6;

    private ushort _zone;
    private byte _uses;
    private byte _interruptions;

    /// <summary>Call this for every request. One from another zone than the streak's ends the streak.</summary>
    public void OnRequest(ushort zone)
    {
        if (_uses > 0 && zone != _zone)
        {
            (_uses, _interruptions) = (0, (byte)Math.Min(_interruptions + 1, MaxUses - MinUses));
        }
    }

    /// <summary>Counts a use from a zone other than the owner's, after <see cref="OnRequest"/>.</summary>
    /// <returns>True if the object should move to that zone.</returns>
    public bool Extend(ushort zone)
    {
        (_zone, _uses) = (zone, (byte)Math.Min(_uses + 1, MaxUses));
        return _uses >= MinUses + _interruptions;
    }
}
