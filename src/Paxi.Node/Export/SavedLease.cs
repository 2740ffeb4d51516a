using System.Security.Cryptography;
using System.Text;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>The lease of a key in an <see cref="ExportFile"/>. The default is no lease.</summary>
/// <param name="TimeToLive">What was granted, not what remained. It is zero if the file does not say.</param>
internal readonly record struct SavedLease(long Id, TimeSpan TimeToLive)
{
    /// <summary>Where each key has its own log, the ID contains the time to live.</summary>
    public static SavedLease OfSingleKey(long id) => new(id, KeyLeases.TimeToLiveOf(id));

    /// <summary>The lease of a key that has only a time to live. A repeated import finds it again.</summary>
    public static SavedLease Implied(byte[] key, TimeSpan timeToLive) =>
        new(IdFor($"{Convert.ToBase64String(key)} {timeToLive.Ticks}"), timeToLive);

    /// <summary>An ID that only has to tell leases apart. It never looks like that of a lock's lease.</summary>
    public static long IdFor(string name) =>
        (BitConverter.ToInt64(SHA256.HashData(Encoding.UTF8.GetBytes(name))) & long.MaxValue) | (1L << 62);
}
