using System.Text;

namespace Paxi.Node.Etcd;

/// <summary>
/// Decodes every <c>:authority</c> header as one valid name. etcd's Go clients send their endpoint as it was typed,
/// including <c>http://</c>, and Kestrel would reset such a call. Decoding is the only step before that check that
/// Kestrel lets an application replace.
/// </summary>
internal sealed class AnyAuthority : Encoding
{
    private const string Name = "paxi.invalid";

    private static readonly AnyAuthority Instance = new();

    /// <summary>Null for the other headers, which keep their default encoding.</summary>
    public static Encoding? For(string header) => header == ":authority" ? Instance : null;

    public override int GetMaxCharCount(int byteCount) => Name.Length;

    public override int GetCharCount(byte[] bytes, int index, int count) => Name.Length;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
    {
        Name.CopyTo(chars.AsSpan(charIndex));
        return Name.Length;
    }

    public override int GetMaxByteCount(int charCount) => throw new NotSupportedException();

    public override int GetByteCount(char[] chars, int index, int count) => throw new NotSupportedException();

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        throw new NotSupportedException();
}
