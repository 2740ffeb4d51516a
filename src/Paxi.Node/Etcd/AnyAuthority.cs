using System.Text;

namespace Paxi.Node.Etcd;

/// <summary>
/// Reads every <c>:authority</c> as one valid name. Clients in Go send their endpoint as it was typed, <c>http://</c> and all, for
/// which Kestrel would reset the call; how a header is decoded is all that it lets one choose before that. Nothing here uses the name.
/// </summary>
internal sealed class AnyAuthority : Encoding
{
    private static readonly AnyAuthority Instance = new();

    /// <summary>Null for the other headers, which are read as ever.</summary>
    public static Encoding? For(string header) => header == ":authority" ? Instance : null;

    public override int GetMaxCharCount(int byteCount) => 1;

    public override int GetCharCount(byte[] bytes, int index, int count) => 1;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
    {
        chars[charIndex] = 'x';
        return 1;
    }

    // Else each call would copy the header twice.
    public override unsafe int GetCharCount(byte* bytes, int count) => 1;

    public override unsafe int GetChars(byte* bytes, int byteCount, char* chars, int charCount)
    {
        *chars = 'x';
        return 1;
    }

    public override int GetMaxByteCount(int charCount) => throw new NotSupportedException();

    public override int GetByteCount(char[] chars, int index, int count) => throw new NotSupportedException();

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        throw new NotSupportedException();
}
