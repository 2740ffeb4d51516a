using Paxi.Actors.Commands;

namespace Paxi.Actors.Clients;

/// <summary>
/// A command for protocols that keep concurrent writes side by side (<c>ProtocolPromises.Siblings</c>;
/// Dynamo, SOSP 2007, section 4.4). With any other protocol, and in a transaction, it fails without effect.
/// </summary>
public abstract record SiblingCommand(string Key) : KeyCommand(Key);

/// <summary>
/// Reads all versions of a key that no write has replaced. They are returned in <see cref="Reply.Siblings"/>.
/// </summary>
public sealed record GetSiblings : SiblingCommand
{
    /// <summary>Creates the command with <see cref="ReadMode.Log"/>, regardless of the client's default.</summary>
    public GetSiblings(string key)
        : base(key) => Mode = ReadMode.Log;
}

/// <summary>Writes a value that replaces the siblings which an earlier read returned. Other siblings remain.</summary>
/// <param name="Context">
/// The <see cref="Siblings.Context"/> of that read, or an empty string to replace nothing.
/// </param>
public sealed record SetAfter(string Key, ReadOnlyMemory<byte> Value, string Context) : SiblingCommand(Key);

/// <summary>
/// Writes a tombstone that replaces the siblings which an earlier read returned. Other siblings remain.
/// </summary>
/// <param name="Context">The <see cref="Siblings.Context"/> of that read.</param>
public sealed record DeleteAfter(string Key, string Context) : SiblingCommand(Key);

/// <summary>The concurrent versions of a key: those whose writers had not seen each other's writes.</summary>
/// <param name="Values">The values, latest first, with null for a deletion. Empty if the key was never written.</param>
/// <param name="Context">
/// An opaque causal context to pass to the next write of this key. It is safe to use in an HTTP header or a URL.
/// </param>
public sealed record Siblings(IReadOnlyList<ReadOnlyMemory<byte>?> Values, string Context);
