using System.Text;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Membership;

/// <summary>
/// Saves a node's <see cref="ClusterInfo"/> in its journal's directory, so that both are moved or lost together. The
/// journal lists the voters, and this file has their addresses for a restart at which no peer can be asked.
/// </summary>
internal sealed class ClusterInfoFile(PaxiSettings settings, ReplicaAddress self, Action<string> warn)
{
    private string _written = "";

    public string Path { get; } =
        System.IO.Path.Combine(settings.DataDirectory, self.Id.ToString(), "deployment.json");

    private bool Exists => settings.Journal == JournalKind.Disk && File.Exists(Path);

    /// <summary>Null if there is no file. A file that cannot be used also causes a warning.</summary>
    public ClusterInfo? Read()
    {
        if (!Exists)
        {
            return null;
        }

        try
        {
            if (new FileInfo(Path).Length <= ClusterInfo.MaxBytes
                && ClusterInfo.Parse(File.ReadAllText(Path)) is { Epoch: not null } stored && stored.From == self.Id)
            {
                return stored;
            }

            warn($"{Path} is damaged, and is ignored");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            warn($"{Path} cannot be read, and is ignored: {fault.Message}");
        }

        return null;
    }

    /// <summary>
    /// Null if the replica has another address, because the directory may belong to a copy of the cluster, which must
    /// not contact the original. A replica that joins through a saved address has only moved.
    /// </summary>
    public ClusterInfo? ReadUnlessCopied(bool joins) =>
        Read()?.WithProtocol(self.Remote.Protocol) is { } saved && settings.Replicas.Any(
            listed => (joins || listed.Id == self.Id) && listed.Remote.Equals(saved.Find(listed.Id)?.Remote))
            ? saved
            : null;

    /// <summary>The saved peers of a replica whose address has changed; empty if it has the same address.</summary>
    public static Address[] PeersAfterMove(ClusterInfo? saved, ReplicaAddress replica) =>
        saved is null || !HasMoved(saved, replica) ? [] :
        [
            .. saved.Replicas.Where(peer => peer.Id != replica.Id && saved.HasVote(peer.Id))
                .Select(peer => peer.Remote.WithProtocol(replica.Remote.Protocol)),
        ];

    /// <summary>
    /// The saved addresses that a replica with seed nodes may use. With a new address and other seed nodes, it may be
    /// part of a copy of the cluster, which must not contact the original. It then finds its peers through those nodes.
    /// </summary>
    /// <param name="namesPeer">Whether a seed node is one of the <see cref="PeersAfterMove"/>.</param>
    public static ClusterInfo? ForRestart(ClusterInfo? saved, ReplicaAddress replica, bool namesPeer)
    {
        if (saved is null || !HasMoved(saved, replica))
        {
            return saved;
        }

        var own = new ReplicaAddress(replica.Id, replica.Remote, null);
        return namesPeer ? WithoutPeerAt(saved, replica) : saved with { Replicas = [own] };
    }

    /// <summary>A replica that restarts may have been given the previous address of a peer.</summary>
    public static ClusterInfo WithoutPeerAt(ClusterInfo cluster, ReplicaAddress replica) => cluster with
    {
        Replicas = cluster.Replicas.RemoveAll(peer => peer.Id != replica.Id && peer.Remote.Equals(replica.Remote)),
    };

    public static bool HasMoved(ClusterInfo saved, ReplicaAddress replica) =>
        !replica.Remote.Equals(saved.Find(replica.Id)?.Remote.WithProtocol(replica.Remote.Protocol));

    /// <summary>A replica whose settings have always listed every address needs no file.</summary>
    public void WriteIfNeeded(ClusterInfo info)
    {
        var listed = settings.Replicas.Select(static replica => (replica.Id, replica.Remote));
        if (Exists || info.Replicas.Any(replica => !listed.Contains((replica.Id, replica.Remote))))
        {
            Write(info);
        }
    }

    /// <summary>Replaces the file atomically. Call it from one thread at a time, while the journal is open.</summary>
    public void Write(ClusterInfo info)
    {
        // A node that joins may save a description as it has received it.
        var text = (info with { IdClaims = null, EmulatedRoundTrips = [] }).ToJson();
        if (info.Epoch is null || settings.Journal != JournalKind.Disk || text == _written)
        {
            return;
        }

        try
        {
            using (var file = File.Create(Path + ".new"))
            {
                file.Write(Encoding.UTF8.GetBytes(text));
                FileSync.Flush(file);
            }

            File.Move(Path + ".new", Path, overwrite: true);
            DirectorySync.One(System.IO.Path.GetDirectoryName(Path)!);
            _written = text;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            warn($"{Path} cannot be written, so a restart may not find the others: {fault.Message}");
        }
    }
}
