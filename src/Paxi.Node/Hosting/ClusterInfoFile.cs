using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Hosting;

/// <summary>
/// A node's own <see cref="ClusterInfo"/>, in the directory of its journal, with which it comes and goes. The journal
/// knows who votes; this knows where they are, when nobody runs who could be asked.
/// </summary>
internal sealed class ClusterInfoFile(PaxiSettings settings, ReplicaAddress self, NodeConsole output)
{
    private string _written = "";

    public string Path { get; } = System.IO.Path.Combine(NodeStores.DirectoryOf(settings, self), "deployment.json");

    public bool Exists => settings.Journal == JournalKind.Disk && File.Exists(Path);

    /// <summary>Null when there is none, or none that can be used, which is told.</summary>
    public ClusterInfo? Read()
    {
        if (!Exists)
        {
            return null;
        }

        try
        {
            if (new FileInfo(Path).Length <= ClusterInfo.MaxBytes
                && ClusterInfo.Parse(File.ReadAllText(Path)) is { Epoch: not null } kept && kept.From == self.Id)
            {
                return kept;
            }

            output.Error($"warning: {Path} is damaged, and is ignored");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            output.Error($"warning: {Path} cannot be read, and is ignored: {fault.Message}");
        }

        return null;
    }

    /// <summary>Whole or not at all; only while the journal is open, and by one caller at a time.</summary>
    public void Write(ClusterInfo info)
    {
        var text = info.ToJson();
        if (settings.Journal != JournalKind.Disk || text == _written)
        {
            return;
        }

        try
        {
            using (var file = File.Create(Path + ".new"))
            {
                file.Write(Encoding.UTF8.GetBytes(text));
                file.Flush(flushToDisk: true);
            }

            File.Move(Path + ".new", Path, overwrite: true);
            _written = text;
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            output.Error($"warning: {Path} cannot be written, so a restart may not find the others: {fault.Message}");
        }
    }
}
