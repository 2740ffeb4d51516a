using System.Buffers.Binary;
using System.Text;
using Paxi.Actors.Security;

namespace Paxi.Actors.Remoting;

/// <summary>
/// The first bytes that a client without a certificate sends over TLS. They precede Akka's handshake, so that a replica
/// can check the token without decoding a frame.
/// <code>
/// preamble := "PXT1", length u16 (little endian, 1 to 1,024), token
/// </code>
/// </summary>
internal static class TokenPreamble
{
    private const int HeaderBytes = 6;

    /// <summary>As the length of a frame, it exceeds every limit, so no frame begins with it.</summary>
    private static ReadOnlySpan<byte> Marker => "PXT1"u8;

    /// <param name="token">At most <see cref="AccessRules.MaxTokenLength"/> ASCII characters.</param>
    public static byte[] Of(string token)
    {
        byte[] preamble = [.. Marker, 0, 0, .. Encoding.ASCII.GetBytes(token)];
        BinaryPrimitives.WriteUInt16LittleEndian(preamble.AsSpan(Marker.Length), (ushort)token.Length);
        return preamble;
    }

    /// <summary>Returns the token, or null if the stream does not begin with a preamble.</summary>
    /// <exception cref="IOException">The stream has failed or ended.</exception>
    public static async Task<string?> ReadAsync(Stream stream, CancellationToken end)
    {
        var header = new byte[HeaderBytes];
        await stream.ReadExactlyAsync(header, end).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadUInt16LittleEndian(header.AsSpan(Marker.Length));
        if (!header.AsSpan().StartsWith(Marker) || length is 0 or > AccessRules.MaxTokenLength)
        {
            return null;
        }

        var token = new byte[length];
        await stream.ReadExactlyAsync(token, end).ConfigureAwait(false);

        // Unlike ASCII, this maps no two bytes to the same character.
        return Encoding.Latin1.GetString(token);
    }
}
