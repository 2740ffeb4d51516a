using System.Buffers.Text;
using System.Globalization;
using Paxi.Actors.Store;

namespace Paxi.Node.VersionedApi;

/// <summary>
/// A lock's handle as text: <c>FENCE.HOLDER.TTL.NAME[.KEY]</c>, with the name in base64url. It is not a credential,
/// so every use is checked against the caller's permissions.
/// </summary>
internal static class HandleText
{
    public const string Header = "Paxi-Lock";

    public static string Format(LockHandle handle) =>
        $"{handle.Fence:x}.{handle.Holder:x}.{(long)handle.TimeToLive.TotalMilliseconds:x}."
        + Base64Url.EncodeToString(KeyEncoding.GetBytes(handle.Name))
        + (handle.KeyId == handle.Holder ? "" : $".{handle.KeyId:x}");

    public static LockHandle Parse(string text)
    {
        if (text.Split('.') is not [var fence, var holder, var milliseconds, { Length: > 0 } name, .. var key]
            || key.Length > 1 || Number(milliseconds) > StoreLimits.MaxTimeToLive.TotalMilliseconds)
        {
            throw Malformed();
        }

        try
        {
            return new LockHandle(
                KeyEncoding.GetString(Base64Url.DecodeFromChars(name)), Number(fence), Number(holder),
                TimeSpan.FromMilliseconds(Number(milliseconds)))
            {
                KeyId = Number(key.FirstOrDefault(holder)),
            };
        }
        catch (FormatException)
        {
            throw Malformed();
        }
    }

    private static long Number(string text) =>
        long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : throw Malformed();

    private static ApiException Malformed() =>
        ApiException.Invalid($"the header {Header} must be the handle that the acquisition of a lock returned");
}
