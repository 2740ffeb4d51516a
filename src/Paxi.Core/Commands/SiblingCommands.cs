using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// A command for protocols that keep concurrent writes side by side (<c>ProtocolPromises.Siblings</c>;
/// Dynamo, SOSP 2007, section 4.4). With any other protocol, and in a transaction, it fails without effect.
/// </summary>
public abstract record SiblingCommand(string Key) : KeyCommand(Key);

/// <summary>Reads all versions of a key that no write has replaced: <see cref="Reply.Siblings"/>.</summary>
public sealed record GetSiblings : SiblingCommand
{
    /// <summary>In mode <see cref="ReadMode.Log"/>, whatever the client's default.</summary>
    public GetSiblings(string key)
        : base(key) => Mode = ReadMode.Log;
}

/// <summary>Writes a value in the place of the siblings that were read; others stay beside it.</summary>
/// <param name="Context"><see cref="Siblings.Context"/> of that read; empty to replace nothing.</param>
public sealed record SetAfter(string Key, ReadOnlyMemory<byte> Value, string Context) : SiblingCommand(Key);

/// <summary>Puts a deletion in the place of the siblings that were read; others stay beside it.</summary>
/// <param name="Context"><see cref="Siblings.Context"/> of that read.</param>
public sealed record DeleteAfter(string Key, string Context) : SiblingCommand(Key);

/// <summary>The versions of a key whose writers did not know of each other.</summary>
/// <param name="Values">The latest first; null for a deletion. None when the key was never written.</param>
/// <param name="Context">Says what was read, for the next write of this key. Opaque; fit for a header or a URL.</param>
public sealed record Siblings(IReadOnlyList<ReadOnlyMemory<byte>?> Values, string Context);
