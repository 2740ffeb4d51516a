namespace Paxi.Actors.Simple;

/// <summary>
/// The number that identifies a <see cref="Message"/> type on the wire. Tag every message, so that a later version of
/// the protocol can add messages and still run beside this one. Never change a tag, or reuse it for another message.
/// </summary>
/// <remarks>
/// Messages without a tag are numbered from 40 in the order of their full names, so adding one can renumber the others.
/// </remarks>
/// <example><code>[MessageTag(43)] public sealed record Vote(long Term) : Message;</code></example>
/// <param name="tag">From 40 to 239, and unique in the protocol.</param>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
public sealed class MessageTagAttribute(int tag) : Attribute
{
    /// <summary>The number on the wire.</summary>
    public int Tag { get; } = tag;
}
