using System.Text;
using Akka.Actor;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Journal;

namespace Paxi.Actors.Hosting;

/// <summary>
/// A file that records that a start was refused because another running replica has the same ID. A service manager
/// repeats the start, which would succeed as soon as that replica is down, so the refusal must last until the operator
/// deletes this file. The file is beside the journal's directory, which stays unclaimed. A file with the word
/// <c>called</c> instead of <c>taken</c> records no refusal.
/// <code>
/// paxi refusal 1
/// taken ADDRESS    the replica there has this ID, so this node must not start
/// </code>
/// </summary>
/// <param name="path">Null to store nothing.</param>
internal sealed class RefusalRecord(string? path)
{
    private const string Header = "paxi refusal 1\n";
    private const string CalledPrefix = $"{Header}called ";
    private const string TakenPrefix = $"{Header}taken ";
    private const int MaxBytes = 1024;

    private string? _text = Read(path);

    /// <summary>The end of the advice "stop it ..." in an error message; empty if no file is stored.</summary>
    public string AndDelete => path is null ? "" : $" and delete {path}";

    /// <summary>Whether a refusal is recorded. A file that cannot be read counts as one.</summary>
    public bool IsTaken => _text is not null && TextAfter(CalledPrefix) is null;

    /// <summary>The address of the replica that had the ID; null if it is not known.</summary>
    public Address? Holder => TextAfter(TakenPrefix) is { } text ? Contact.FindActorSystem(text)?.Remote : null;

    /// <summary>With a journal in memory, every start is a replacement, and nothing is written to the disk.</summary>
    public static RefusalRecord Of(PaxiSettings settings, ReplicaId self, bool hasDirectory) => new(
        hasDirectory && settings.Journal != JournalKind.Memory
            ? Path.Combine(settings.DataDirectory, $"{self}.refused")
            : null);

    public void Clear(Action<string> warn) => Store(null, warn);

    public void SetHolder(Address holder, Action<string> warn) => Store($"{TakenPrefix}{holder}\n", warn);

    private static string? Read(string? path)
    {
        try
        {
            return !File.Exists(path) ? null : new FileInfo(path).Length > MaxBytes ? "" : File.ReadAllText(path);
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private string? TextAfter(string prefix) =>
        _text?.StartsWith(prefix, StringComparison.Ordinal) == true ? _text[prefix.Length..].Trim() : null;

    private void Store(string? text, Action<string> warn)
    {
        var isChanged = text != _text;
        _text = text;
        try
        {
            if (path is not null && isChanged)
            {
                Write(path, text);
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            warn($"{path} cannot be updated, so do not let this node restart automatically: {fault.Message}");
        }
    }

    private static void Write(string path, string? text)
    {
        if (text is null)
        {
            File.Delete(path);
            return;
        }

        var directory = PrivateFiles.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
        using var file = PrivateFiles.Create(path);
        file.Write(Encoding.UTF8.GetBytes(text));
        FileSync.Flush(file);
        DirectorySync.WithParents(directory.FullName);
    }
}
